/** Detects an etcd that writes to other files than those in its data directory. */
import type { AgentHost } from '../../../host/agent-host.js';
import type { OpenFiles } from '../../../member/data/open-files.js';
import { summarizeService } from '../../../member/service/summarize-service.js';
import type { DataDirFacts } from '../../plan/observed-state.js';

/** @param pid the etcd process that was running before `data` was read */
export async function observeOpenFiles(
  { files, services }: Pick<AgentHost, 'files' | 'services'>,
  openFiles: OpenFiles,
  { dataDir, pid }: { readonly dataDir: string; readonly pid: number | undefined },
  data: DataDirFacts,
): Promise<Pick<DataDirFacts, 'isDisplaced' | 'isHidden'>> {
  if (pid === undefined || !(await openFiles.areDisplaced(dataDir, pid, files))) return {};
  // A WAL that has disappeared from its own file system was deleted, and the agent repairs that.
  if (data.wal.kind === 'none' && data.fileSystem !== 'other') return {};
  // A restore, a repair or a change of `walDir` moves the files just after it has stopped etcd.
  const isRunning = summarizeService(await services.observe()).pid === pid;
  return { isDisplaced: true, ...(isRunning && { isHidden: true }) };
}
