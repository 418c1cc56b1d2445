/** `coordinator snapshot save --data-dir`: builds a snapshot from the files of any stopped etcd. It needs no state directory. */

import { dirname, join } from 'node:path';
import type { RestoreTool } from '@etcd-agent/agent';
import { type EtcdVersion, readBackend, readStoredAuth, replayBlocker } from '@etcd-agent/etcd';
import { linuxFiles, withFileReader } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { CliOptions } from '../../definitions/index.js';
import { findLocalEtcd } from '../local-etcd.js';
import { withScratchDirectory } from '../scratch-directory.js';
import { findInputDirectories, whileUnused } from './input-directories.js';
import { publishOutput, resolveOutput } from './output-file.js';
import { dataVersion, sourcesOf } from './plan/findings.js';
import { refuseV2Backup } from './plan/refusals.js';
import { listUnverifiedKeys } from './result-keys.js';
import { salvageView } from './salvage-view.js';
import { surveyInputs } from './survey-inputs.js';
import { tryPlans } from './try-plans.js';

export async function salvageHandler(
  context: CommandContext,
  flags: CliOptions<'snapshot save'>,
): Promise<CommandView> {
  const { progress, terminal } = context;
  const inputs = await findInputDirectories(flags.dataDirs);
  const file = await resolveOutput(flags.file, inputs);
  return withScratchDirectory(dirname(file), async (scratch) => {
    const salvaged = await whileUnused(inputs, async () => {
      const findings = await progress.phase('Checking the files', (report) =>
        surveyInputs(inputs, flags.base, scratch.directory, report),
      );
      refuseV2Backup(findings);
      const sources = sourcesOf(findings);
      const program = await findReplayProgram(context, flags.etcd, dataVersion(findings));
      const request = {
        entries: program === undefined ? 'none' : 'all',
        untilRevision: flags.until,
      } as const;
      const job = { findings, sources, request, scratch, program, progress, terminal };
      return { findings, program, ...(await tryPlans(job)) };
    });
    const { path, digest } = salvaged.result;
    const { alarms } = await withFileReader(path, readBackend);
    const auth = await withFileReader(path, readStoredAuth);
    const list = join(scratch.directory, 'unverified-keys');
    const { fills = [] } = salvaged;
    const unverified = await listUnverifiedKeys(path, fills, list, progress);
    // The checksum keeps the list of an earlier run from blocking this one.
    const listFile =
      unverified.count > unverified.keys.length ? `${file}.${digest.sha256.slice(0, 8)}.keys` : null;
    if (listFile !== null && !(await linuxFiles.exists(listFile))) await publishOutput(list, listFile);
    await publishOutput(path, file);
    return salvageView({
      ...salvaged,
      file,
      unverified: { ...unverified, file: listFile },
      authEnabled: auth.enabled,
      alarms: [...new Set(alarms.map(({ type }) => type))],
    });
  });
}

/** Returns undefined for a version that cannot replay. Copying its database requires no etcd. */
async function findReplayProgram(
  context: CommandContext,
  flag: string | undefined,
  version: EtcdVersion | undefined,
): Promise<RestoreTool | undefined> {
  if (flag === undefined && version !== undefined && replayBlocker(version) !== undefined) return undefined;
  const program = await findLocalEtcd(flag, version?.text, context);
  return replayBlocker(program.etcd.version) === undefined ? program : undefined;
}
