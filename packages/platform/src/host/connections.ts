/** Reads TCP connections and the sockets of a process from /proc. Listing connections does not require root. */
import { readdir, readFile, readlink } from 'node:fs/promises';

/**
 * Counts the established connections to `port`, grouped by remote address. Returns an empty map if /proc/net/tcp and
 * tcp6 cannot be read. If `localAddresses` is given, only connections to those addresses are counted.
 */
export async function connectionsTo(
  port: number,
  localAddresses?: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const texts = await readTables();
  const counts = new Map<string, number>();
  for (const address of texts.flatMap((text) => parseRemoteAddresses(text, port, localAddresses)))
    counts.set(address, (counts.get(address) ?? 0) + 1);
  return counts;
}

export interface TcpSocket {
  readonly local: { readonly address: string; readonly port: number };
  readonly remote: { readonly address: string; readonly port: number };
  readonly uid: number;
  readonly inode: string;
}

/** Lists this host's ends of all established TCP connections. */
export async function establishedSockets(): Promise<TcpSocket[]> {
  return (await readTables()).flatMap(parseSockets);
}

function readTables(): Promise<string[]> {
  return Promise.all(
    ['/proc/net/tcp', '/proc/net/tcp6'].map((path) => readFile(path, 'utf8').catch(() => '')),
  );
}

const established = '01';

/** Extracts remote addresses from `/proc/net/tcp` or `tcp6` lines such as `  0: 0100007F:094B 0200007F:D6F2 01 ...`. */
export function parseRemoteAddresses(
  text: string,
  port: number,
  localAddresses?: readonly string[],
): string[] {
  return parseSockets(text)
    .filter(({ local }) => local.port === port && (localAddresses?.includes(local.address) ?? true))
    .map(({ remote }) => remote.address);
}

function parseSockets(text: string): TcpSocket[] {
  const endOf = (field: string) => {
    const [address = '', port = ''] = field.split(':');
    return { address: addressOf(address), port: Number.parseInt(port, 16) };
  };
  return text
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [, local = '', remote = '', state, , , , uid, , inode = ''] = line.trim().split(/\s+/);
      return state === established
        ? [{ local: endOf(local), remote: endOf(remote), uid: Number(uid), inode }]
        : [];
    });
}

/**
 * Decodes a hex IP address from /proc/net/tcp or tcp6. Each group of four bytes is reversed, because the kernel prints
 * 32-bit words in host byte order (little-endian).
 */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex').swap32();
  const isMapped = bytes.toHex().startsWith('00000000000000000000ffff');
  if (bytes.length === 4 || isMapped) return bytes.subarray(-4).join('.');
  const groups = bytes.toHex().match(/.{4}/g) ?? [];
  // The URL parser produces the canonical form, with the longest run of zeros compressed.
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}

/** Returns the inodes of the process's sockets, or undefined if its file descriptors cannot be read. */
export async function socketsOf(pid: number): Promise<ReadonlySet<string> | undefined> {
  const directory = `/proc/${pid}/fd`;
  const names = await readdir(directory).catch(() => []);
  const links = await Promise.all(names.map((name) => readlink(`${directory}/${name}`).catch(() => '')));
  const inodes = links.flatMap((link) => /^socket:\[(\d+)\]$/.exec(link)?.[1] ?? []);
  return inodes.length === 0 ? undefined : new Set(inodes);
}
