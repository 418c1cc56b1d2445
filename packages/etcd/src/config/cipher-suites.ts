/**
 * Rules for etcd's `--cipher-suites`, which restricts TLS 1.2 on the client and peer ports. A test connection is not
 * enough to validate the list, because TLS 1.3 ignores it.
 */

export const cipherSuitesOption = 'ETCD_CIPHER_SUITES';

type Options = Readonly<Record<string, string>> | undefined;
type KeyAlgorithm = 'rsa' | 'ecdsa';

/** The ciphers that both Go and Node.js implement and that HTTP/2 permits (RFC 7540, section 9.2.2). */
const ciphers = ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'];

const suitesFor = (key: KeyAlgorithm) =>
  ciphers.map((cipher) => `TLS_ECDHE_${key.toUpperCase()}_WITH_${cipher}`);
const permitted = [...suitesFor('rsa'), ...suitesFor('ecdsa')];
const tls13 = ciphers.map((cipher) => `TLS_${cipher}`);
const prohibited = /^TLS_(?:RSA_WITH_\w+|ECDHE_(?:RSA|ECDSA)_WITH_\w*(?:CBC|RC4)\w*)$/;

/** Returns the suites that a member with this key type can negotiate. Without the option, these are all permitted suites. */
export function usableCipherSuites(options: Options, key: KeyAlgorithm): string[] {
  const listed = listedSuites(options);
  return suitesFor(key).filter((suite) => listed?.includes(suite) ?? true);
}

/** Returns the reasons why the configured suites would break a cluster whose certificates have this key type. */
export function cipherSuiteProblems(options: Options, key: KeyAlgorithm): string[] {
  const listed = listedSuites(options);
  if (listed === undefined) return [];
  if (options?.ETCD_TLS_MIN_VERSION === 'TLS1.3')
    return [
      'cannot be combined with tls-min-version TLS1.3, whose suites are not configurable: remove one of the two',
    ];
  const [required] = suitesFor(key);
  const wrong = listed.flatMap((name) => {
    if (permitted.includes(name) || tls13.includes(name)) return [];
    return prohibited.test(name)
      ? [`lists ${name}, which HTTP/2 prohibits, so gRPC clients and the agents cannot use it: remove it`]
      : [`lists ${JSON.stringify(name)}, which is not a supported suite; use names such as ${required}`];
  });
  if (wrong.length > 0) return wrong;
  if (listed.every((name) => tls13.includes(name)))
    return [
      `lists only TLS 1.3 suites, which are not configurable: add ${required}, or set tls-min-version: TLS1.3 instead`,
    ];
  if (usableCipherSuites(options, key).length === 0)
    return [`has no suite for the cluster's ${key.toUpperCase()} keys (pki.key): add ${required}`];
  // Go's HTTP/2 server accepts this cipher with either key type.
  if (!listed.some((name) => permitted.includes(name) && name.endsWith(ciphers[0]!)))
    return [`lacks the suite that HTTP/2 requires: add ${required}`];
  return [];
}

function listedSuites(options: Options): string[] | undefined {
  // etcd also accepts Go's older names for the ChaCha20 suites.
  return options?.[cipherSuitesOption]
    ?.split(',')
    .map((name) => name.replace(/_WITH_CHACHA20_POLY1305$/, '$&_SHA256'));
}
