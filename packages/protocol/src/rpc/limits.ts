/** Size, time and concurrency limits for connections to an agent. */
export const rpcLimits = {
  /**
   * Maximum size of a WebSocket message. The limit is chosen to fit a full `events.read` response. A spec is much
   * smaller: under 64 KiB for seven nodes, including PEM chains.
   */
  frameBytesMax: 4 * 1024 * 1024,
  /**
   * Timeout for the TLS handshake and HTTP upgrade. Together they take well under a second, even on a busy single-core
   * host.
   */
  handshakeMsMax: 10_000,
  /** Maximum lifetime of an enrolment connection. Each connection allows only one enrolment attempt. */
  enrolmentMsMax: 30_000,
  /** Delay before rejecting an enrolment, to slow down brute-force attempts. */
  enrolmentRefusalDelayMs: 1_000,
  /**
   * Maximum number of open connections. This is enough for a cluster's coordinators and agents, plus a few stuck
   * sockets. Each connection uses about 100 KiB of memory.
   */
  connectionsMax: 64,
  /** Maximum number of concurrent requests per connection. */
  requestsInFlightMax: 32,
  /**
   * Maximum size of the send queue. If the queue exceeds this size, the peer is assumed to have stopped reading and is
   * disconnected. The limit is twice the maximum frame size, so a single frame can never exceed it.
   */
  bufferedBytesMax: 8 * 1024 * 1024,
  /** Ping interval. The connection is closed after two missed pongs. */
  pingMs: 15_000,
  /** Default request timeout. Allows time for network probes and the fsync latency test to finish. */
  requestMsDefault: 20_000,
  /** Timeout of a request whose work grows with the data. The agent fails it much sooner if it stalls. */
  dataRequestMsMax: 6 * 3_600_000,
  /** Maximum size of a PEM value in a message. A typical RSA 4096 CSR is about 2 KiB. */
  requestPemBytesMax: 16 * 1024,
  /** Maximum length of an error message on the wire. */
  messageCharsMax: 4_000,
} as const;

/** The WebSocket close codes used by this protocol. RFC 6455 section 7.4.2 reserves 4000–4999 for private use. */
export const closeCodes = {
  normal: 1000,
  goingAway: 1001,
  /** The frame was not a valid JSON-RPC 2.0 message. */
  malformed: 4400,
  /** The client certificate does not grant any role on this agent. */
  unauthenticated: 4401,
  /** Enrolment was rejected. The close reason is deliberately generic and reveals no details. */
  enrolmentRefused: 4403,
  /** No message arrived before the deadline. */
  timeout: 4408,
  /** Too many connections, or the send queue is full. */
  overloaded: 4429,
} as const;

/** WebSocket subprotocol names. Each name includes the wire format version. */
export const subprotocols = {
  link: 'etcd-agent.link.v1',
  enrolment: 'etcd-agent.enrolment.v1',
} as const;

/** URL paths of the agent listener's endpoints. */
export const linkPaths = { link: '/link', enrolment: '/enrolment', membership: '/membership' } as const;

/** URL paths of the Prometheus metrics, which only a `monitor` certificate can read. */
export const metricsPaths = { agent: '/metrics', etcd: '/metrics/etcd' } as const;

export const agentPortDefault = 2400;
