/**
 * The part of `apply` that tests and sends the upload configuration. The bucket is contacted only if an agent would
 * receive something new, and an unusable bucket blocks only an `apply` that is about the bucket.
 */
import type { UploadConfig } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { askAgents } from '../../cluster/core/ask-agents.js';
import type { Published } from '../../cluster/core/publish-specs.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { saveOwnerId } from '../../cluster/offsite/claim-prefix.js';
import { outdatedAgents, readUploadConfig } from '../../cluster/offsite/configure-uploads.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { Topology } from '../../store/topology/read.js';
import { checkDestination, claimDestination } from '../rehearsal/check-destination.js';
import type { ApplyPlan, LivePlan } from './plan/apply-facts.js';

export interface UploadsObserved {
  /** The agents whose configuration differs. */
  readonly outdated: readonly string[];
  /** A function, so that serializing the observation cannot disclose the credentials. Throws Failure. */
  config(): UploadConfig;
}

/** Returns undefined if the topology has no destination. */
export async function observeUploads(
  state: StateDir,
  target: Topology,
  file: string,
  links: readonly NodeLink[],
): Promise<UploadsObserved | undefined> {
  const settings = target.snapshots?.s3;
  if (settings === undefined) return undefined;
  try {
    const config = await readUploadConfig(state, settings, file);
    const staying = links.filter(
      ({ nodeAddress, hello }) =>
        hello.generation > 0 && target.nodes.some(({ name }) => name === nodeAddress.name),
    );
    const outdated = (await outdatedAgents(config, staying)).map(({ nodeAddress }) => nodeAddress.name);
    return { outdated, config: () => config };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return {
      outdated: [],
      config: () => {
        throw error;
      },
    };
  }
}

/** Tests the destination. `tested` is the configuration to send, and is undefined if a failure became a warning. */
export async function rehearseUploads(
  { progress }: CommandContext,
  { state, name }: { readonly state: StateDir; readonly name: string },
  plan: ApplyPlan & LivePlan,
  uploads: UploadsObserved,
  links: readonly NodeLink[],
): Promise<{ readonly tested?: UploadConfig; readonly warnings: readonly string[] }> {
  const changesDestination = plan.changes.some(({ path }) => /^snapshots($|\.s3\b)/.test(path));
  try {
    const config = uploads.config();
    if (uploads.outdated.length === 0 && !changesDestination) return { warnings: [] };
    const warnings = await progress.phase('Test the S3 destination', () =>
      checkDestination(state, name, config, named(links, uploads.outdated)),
    );
    return { tested: config, warnings };
  } catch (error) {
    const hasOtherWork = plan.changes.length + plan.restarts.length > 0;
    if (!(error instanceof Failure) || changesDestination || !hasOtherWork) throw error;
    const { what, where = [] } = error.parts;
    return { warnings: [`warning: the agents keep their S3 credentials: ${[what, ...where].join('; ')}`] };
  }
}

/** Sends the tested configuration to the agents that have the new spec. An agent that fails counts as missed. */
export async function sendUploads(
  { terminal }: CommandContext,
  { state, name }: { readonly state: StateDir; readonly name: string },
  config: UploadConfig,
  links: readonly NodeLink[],
  published: Published,
): Promise<Published> {
  await saveOwnerId(state);
  const { answered, silent } = await askAgents(
    { links: named(links, published.updated), failures: [] },
    (link) => link.call('s3.configure', { config }),
  );
  await claimDestination(state, name, config.settings);
  const updated = answered.map(({ nodeAddress }) => nodeAddress.name);
  if (updated.length > 0)
    terminal.show(
      `sent the S3 credentials to ${updated.join(', ')}; to check them: ${refusals.uploadNow().next}`,
    );
  return { ...published, updated, missed: [...published.missed, ...silent] };
}

function named(links: readonly NodeLink[], nodes: readonly string[]): NodeLink[] {
  return links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
}
