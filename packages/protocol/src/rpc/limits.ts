/** All link limits. Each one has its unit in its name and its rationale in a comment. */
export const limits = {
  /** One WebSocket message. A full spec of seven nodes with PEM chains is under 64 KiB; this leaves room for event pages. */
  frameBytesMax: 4 * 1024 * 1024,
  /** A TLS handshake and HTTP upgrade on a busy 1-core host take well under a second. */
  handshakeMsMax: 10_000,
  /** Lifetime of an enrolment connection, which serves a single attempt. */
  enrolmentMsMax: 30_000,
  /** Delay before rejecting an enrolment, to slow down brute-force attempts. */
  enrolmentRefusalDelayMs: 1_000,
  /**
   * Enough for one cluster's coordinators and peers, plus a few stuck sockets. Each connection costs the agent about
   * 100 KiB.
   */
  connectionsMax: 64,
  /** Concurrent requests per connection. */
  requestsInFlightMax: 32,
  /**
   * The connection is dropped if its send queue exceeds this size, because the peer is not reading. Twice the frame
   * limit, so that a single frame never closes a link.
   */
  bufferedBytesMax: 8 * 1024 * 1024,
  /** Ping interval. The connection is closed after two missed pongs. */
  pingMs: 15_000,
  /** Default request timeout. Long enough for network probes and the fsync measurement. */
  requestMsDefault: 20_000,
  /** A typical CSR is about 2 KiB with RSA 4096. */
  requestPemBytesMax: 16 * 1024,
  /** Maximum length of an error message on the wire. */
  messageCharsMax: 4_000,
} as const;

/** WebSocket close codes of this protocol (4000–4999 is the range for private use, RFC 6455 section 7.4.2). */
export const closeCodes = {
  normal: 1000,
  goingAway: 1001,
  /** Not JSON, or not a JSON-RPC 2.0 message. */
  malformed: 4400,
  /** The certificate does not grant a role on this link. */
  unauthenticated: 4401,
  /** Enrolment was rejected. The close reason is a fixed word that reveals no details. */
  enrolmentRefused: 4403,
  /** No message arrived before the deadline. */
  timeout: 4408,
  /** Too many connections, or the send queue is full. */
  overloaded: 4429,
} as const;

/** WebSocket subprotocols: the version of the wire format is part of the name. */
export const subprotocols = {
  link: 'etcd-agent.link.v1',
  enrolment: 'etcd-agent.enrolment.v1',
} as const;

/** URL paths of the agent listener's two endpoints. */
export const linkPaths = { link: '/link', enrolment: '/enrolment' } as const;

export const agentPortDefault = 2400;
