# A start for a machine that serves others: docs/operating/security.md makes the certificate and the tokens that it asks for.

dataFolder: /var/lib/streambus
logLevel: info

# To listen beyond this machine, name the address and give it TLS and tokens; web pages need a line.
host: 127.0.0.1
port: 9400
# host: 0.0.0.0
# tlsCertificateFile: /etc/streambus/tls.crt
# tlsKeyFile: /etc/streambus/tls.key
# tokensFile: /etc/streambus/tokens.yaml
# allowedHosts: [broker.example.org] # names that the certificate has not
# allowedOrigins: ["https://dash.example.org"]

# Eight shards at most have work for the journals' memory; each gets an equal part, 64 MiB at most.
journalMemoryBytes: 512MiB
maxInFlightBytes: 256MiB
