/** Runs the queries whose failure the caller must weigh. */

import { warning } from '../../base/advice/warning.js';
import { Failure } from '../../base/failure.js';
import { showNotice } from '../../base/notices.js';
import { system } from '../../base/system.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { toNodeFailure } from '../link/dial-error.js';
import type { NodeLink } from '../link/dial-node.js';

const retryDelayMs = 200;

export type QueryResult<T> =
  { readonly kind: 'answered'; readonly value: T } | { readonly kind: 'failed'; readonly failure: Failure };

/** Must only read, because it may run twice. */
type Query<T> = (link: NodeLink) => Promise<T>;

interface Answer<T> {
  readonly nodeAddress: NodeAddress;
  readonly value: T;
}

/** Retries a failure once, and never rejects. */
export async function queryOptional<T>(link: NodeLink, query: Query<T>): Promise<QueryResult<T>> {
  const first = await attempt(link, query);
  if (first.kind !== 'failed') return first;
  await system.clock.sleep(retryDelayMs);
  return attempt(link, query);
}

async function attempt<T>(link: NodeLink, query: Query<T>): Promise<QueryResult<T>> {
  try {
    return { kind: 'answered', value: await query(link) };
  } catch (error) {
    return { kind: 'failed', failure: toNodeFailure(link.nodeAddress, error) };
  }
}

/**
 * For a guard: throws Failure if a query fails.
 * @param subject completes "cannot read", such as `the disk report`
 */
export function requireAnswers<T>(
  links: readonly NodeLink[],
  subject: string,
  query: Query<T>,
): Promise<Answer<T>[]> {
  return answersTo(links, query, (node, failure) => {
    throw new Failure({ ...failure.parts, what: unreadText(subject, node, failure) }, { cause: failure });
  });
}

/** For a caller that is safe without an answer: tells the operator of a failure, and omits that agent. */
export function collectAnswers<T>(
  links: readonly NodeLink[],
  subject: string,
  query: Query<T>,
): Promise<Answer<T>[]> {
  return answersTo(links, query, (node, failure) =>
    showNotice(warning('unknown', unreadText(subject, node, failure))),
  );
}

async function answersTo<T>(
  links: readonly NodeLink[],
  query: Query<T>,
  onFailure: (node: string, failure: Failure) => void,
): Promise<Answer<T>[]> {
  const results = await Promise.all(
    links.map(async (link) => ({ nodeAddress: link.nodeAddress, result: await queryOptional(link, query) })),
  );
  return results.flatMap(({ nodeAddress, result }) => {
    if (result.kind === 'answered') return [{ nodeAddress, value: result.value }];
    onFailure(nodeAddress.name, result.failure);
    return [];
  });
}

export function unreadText(subject: string, node: string, { parts }: Failure): string {
  return `cannot read ${subject} from ${node}: ${parts.what}`;
}
