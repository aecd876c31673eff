# The builds of ../../verdicts/executables.rs.

test: app
	go test -run Keys

spawn: app
	go test -run App

app: main.go
	go build -o app .

all: test
	go build
	cd .. && go -C "$(CURDIR)" build -o 'with space' .
	GOBIN="$(CURDIR)/bin" go install
	go test -c

copy: app
	cp app copy

hang: app
	touch built && sleep 600
