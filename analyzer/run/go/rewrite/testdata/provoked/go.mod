module provoked

go 1.22
