module peerscope.local

go 1.20
