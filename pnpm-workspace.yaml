packages:
  - agent
  - coordinator
  - packages/*
  - test

# Nothing may download or compile at install time; protobufjs only prints a notice in its script, esbuild only
# makes its command start faster.
allowBuilds:
  esbuild: false
  protobufjs: false

# Commands in node_modules/.bin are links: pnpm's scripts there start five programs before the one that was asked for.
preferSymlinkedExecutables: true

# Minimum versions, also for indirect dependencies. They exclude releases with known vulnerabilities.
overrides:
  "@grpc/grpc-js": ^1.14.4
  node-forge: ^2.0.0
  protobufjs: ^7.5.5
  systeminformation: ^6.10.0
  ws: ^8.23.4

# grpc-js sends an IP address as the TLS server name, which RFC 6066 forbids and Node.js 26 rejects. With the patch it sends
# no name, and Node.js still verifies the certificate against the address.
patchedDependencies:
  "@grpc/grpc-js@1.14.7": patches/@grpc__grpc-js@1.14.7.patch
