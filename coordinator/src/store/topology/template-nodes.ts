/** Parses the `ADDRESS` and `NAME=ADDRESS` arguments of `coordinator template`. */
import { nameSchema } from '@etcd-agent/protocol';
import { Failure } from '../../base/failure.js';
import { canonicalAddress } from './addresses.js';
import { hostSchema, nodesMax } from './schema/schema.js';

export interface TemplateNode {
  readonly name: string;
  readonly address: string;
}

/** A valid DNS name, but almost certainly a mistyped IPv4 address, such as 10.0.0.l. */
const nearlyIPv4 = /^(\d{1,3}\.){3}[a-z]\w*$/i;

/** Unnamed nodes become etcd0, etcd1 and so on. Throws a Failure that lists every invalid argument. */
export function parseTemplateNodes(words: readonly string[]): TemplateNode[] {
  // Neither a name nor an address can contain a comma or white space, so a list in one argument is unambiguous.
  const given = words
    .flatMap((word) => word.match(/[^,\s]+/g) ?? (word === '\r' ? [] : [word]))
    .map(splitArgument);
  const problems = given.flatMap((node, index) => {
    const problem = problemOf(node, given.slice(0, index));
    return problem === undefined ? [] : [problem];
  });
  if (given.length > nodesMax) problems.push(`a cluster has at most ${nodesMax} nodes`);
  if (problems.length > 0)
    throw new Failure({
      exit: 'usage',
      what: 'the list of nodes is invalid',
      where: problems,
      next: 'give one ADDRESS or NAME=ADDRESS for each host, as in: coordinator template 10.0.0.1 10.0.0.2 db3=db3.example.org',
    });
  const names = new Set(given.map(({ name }) => name));
  return given.map(({ name, address }, index) => ({
    name: name ?? claimName(names, index),
    address: hostSchema.parse(address),
  }));
}

interface Argument {
  readonly name: string | undefined;
  readonly address: string;
}

function splitArgument(word: string): Argument {
  const [, name, address] = /^(?:([^=]*)=)?(.*)$/s.exec(word)!;
  return { name, address: address!.replace(/^\[(.*:.*)\]$/, '$1') };
}

function problemOf({ name, address }: Argument, earlier: readonly Argument[]): string | undefined {
  const nameIssue = name === undefined ? undefined : nameSchema.safeParse(name).error?.issues[0];
  if (nameIssue !== undefined) return `the name ${JSON.stringify(name)} ${nameIssue.message}`;
  const addressIssue = hostSchema.safeParse(address).error?.issues[0];
  if (addressIssue !== undefined) return addressIssue.message;
  if (nearlyIPv4.test(address) || address.includes('%')) return `"${address}" is not an IP address`;
  if (name !== undefined && earlier.some((other) => other.name === name))
    return `the name ${name} is listed twice`;
  const isSame = (other: Argument) =>
    !other.address.includes('%') &&
    canonicalAddress(other.address.toLowerCase()) === canonicalAddress(address.toLowerCase());
  return earlier.some(isSame) ? `the address ${address} is listed twice` : undefined;
}

function claimName(taken: Set<string | undefined>, index: number): string {
  const name = `etcd${index}`;
  if (taken.has(name)) return claimName(taken, index + 1);
  taken.add(name);
  return name;
}
