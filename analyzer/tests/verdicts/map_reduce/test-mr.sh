go build -o worker ./mrapps && ./worker
