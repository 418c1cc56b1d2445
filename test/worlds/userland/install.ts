/** Installs the glibc of EL 8 and 9. A failure is only a warning: the tests that need them are then skipped and named. */
import { installElLibraries } from './parts.js';

await installElLibraries().catch((error: Error) => {
  process.stderr.write(`warning: cannot install the glibc of EL 8 and 9: ${error.message}\n`);
});
