/** `coordinator snapshot save --data-dir`: builds a snapshot from the files of any stopped etcd. It uses no state directory. */

import { dirname } from 'node:path';
import type { RestoreTool } from '@etcd-agent/agent';
import { type EtcdVersion, readBackend, readStoredAuth, replayBlocker } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { CliOptions } from '../../definitions/index.js';
import { findLocalEtcd } from '../local-etcd.js';
import { withScratchDirectory } from '../scratch-directory.js';
import { findInputDirectories, whileUnused } from './input-directories.js';
import { publishOutput, resolveOutput } from './output-file.js';
import { dataVersion, sourcesOf } from './plan/findings.js';
import { salvageView } from './salvage-view.js';
import { surveyInputs } from './survey-inputs.js';
import { tryPlans } from './try-plans.js';

export async function salvageHandler(
  { progress, terminal }: CommandContext,
  flags: CliOptions<'snapshot save'>,
): Promise<CommandView> {
  const inputs = await findInputDirectories(flags.dataDirs);
  const file = await resolveOutput(flags.file, inputs);
  return withScratchDirectory(dirname(file), async (scratch) => {
    const salvaged = await whileUnused(inputs, async () => {
      const findings = await progress.phase('Checking the files', (report) =>
        surveyInputs(inputs, flags.base, scratch.directory, report),
      );
      const sources = sourcesOf(findings);
      const program = await findReplayProgram(flags.etcd, dataVersion(findings));
      const request = {
        entries: program === undefined ? 'none' : 'all',
        untilRevision: flags.until,
      } as const;
      const job = { findings, sources, request, scratch, program, progress, terminal };
      return { findings, program, ...(await tryPlans(job)) };
    });
    const { path } = salvaged.result;
    const { alarms } = await withFileReader(path, readBackend);
    const auth = await withFileReader(path, readStoredAuth);
    await publishOutput(path, file);
    return salvageView({
      ...salvaged,
      file,
      authEnabled: auth.enabled,
      alarms: [...new Set(alarms.map(({ type }) => type))],
    });
  });
}

/** Returns undefined for a version that cannot replay. Copying its database requires no etcd. */
async function findReplayProgram(
  flag: string | undefined,
  version: EtcdVersion | undefined,
): Promise<RestoreTool | undefined> {
  if (flag === undefined && version !== undefined && replayBlocker(version) !== undefined) return undefined;
  const program = await findLocalEtcd(flag, version?.text);
  return replayBlocker(program.etcd.version) === undefined ? program : undefined;
}
