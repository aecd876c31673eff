# The builds of ../../verdicts/executables.rs.

test: app
	go test -run Keys

spawn: app
	go test -run App

app: main.go
	go build -o app .

# Parallel runs share this folder, so each moves a file of its own.
all: test
	go build
	cd .. && go -C "$(CURDIR)" build -o 'with space' .
	GOBIN="$(CURDIR)/bin" go install
	go test -c
	go build -o new$$$$ . && mv new$$$$ moved

# Without the permission to execute it, the copy stays.
copy: app
	cat app > copy

replace:
	go build -o link .
	go build -json -o json .

key:
	go run . > key

hang: app
	touch built && sleep 600
