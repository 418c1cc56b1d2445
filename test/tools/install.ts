/** Installs the tool that the argument names. The caller holds a lock, and checks the result. */
import { type InstallableTool, installableTools, isInstalled } from './tools.js';

const tool = process.argv[2] as InstallableTool;
try {
  if (!isInstalled(tool)) await installableTools[tool].install();
} catch (error) {
  process.stderr.write(`warning: cannot install ${tool}: ${(error as Error).message}\n`);
}
