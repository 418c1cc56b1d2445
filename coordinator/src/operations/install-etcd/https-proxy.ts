/** Chooses the proxy for a download from `HTTPS_PROXY` and `NO_PROXY`, which are read as curl reads them. */
import { BlockList, isIP } from 'node:net';
import { unescape as decodePercents } from 'node:querystring';
import { type HttpRoute, OffsiteError } from '@etcd-agent/offsite';
import { urlHost } from '../../store/topology/addresses.js';

type ProxyRoute = Pick<HttpRoute, 'proxy' | 'proxyAuth'>;

/** Throws OffsiteError if the proxy setting is invalid. The error omits the value, which can contain a password. */
export function proxyRoute(url: URL, environment: NodeJS.ProcessEnv): ProxyRoute {
  const setting = environment.https_proxy || environment.HTTPS_PROXY;
  const exceptions = `${environment.no_proxy ?? ''},${environment.NO_PROXY ?? ''}`.split(/[\s,]+/);
  if (url.protocol !== 'https:' || !setting || exceptions.some((each) => matches(each.toLowerCase(), url)))
    return { proxy: undefined, proxyAuth: undefined };
  const text = setting.includes('://') ? setting : `http://${setting}`;
  if (!URL.canParse(text) || new URL(text).protocol !== 'http:')
    throw new OffsiteError('proxyFailed', 'HTTPS_PROXY is not of the form http://HOST:PORT', '');
  const { origin, username, password } = new URL(text);
  return {
    proxy: origin,
    proxyAuth: username === '' ? undefined : decodePercents(`${username}:${password}`),
  };
}

/** An exception is `*`, a domain with its subdomains, an address or a subnet. A domain or an address may have a port. */
function matches(exception: string, url: URL): boolean {
  if (exception === '') return false;
  if (exception === '*') return true;
  const host = urlHost(url.href);
  if (exception.includes('/')) return isInSubnet(host, exception);
  const domain = exception.replace(/^\*?\./, '');
  return [host, url.hostname, `${url.hostname}:${url.port || 443}`].some(
    (name) => name === domain || (isIP(host) === 0 && name.endsWith(`.${domain}`)),
  );
}

function isInSubnet(address: string, subnet: string): boolean {
  const [, network = '', prefix] = /^(.+)\/(\d+)$/.exec(subnet) ?? [];
  const version = isIP(address);
  if (version === 0 || isIP(network) !== version || Number(prefix) > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(network, Number(prefix), family);
  return list.check(address, family);
}
