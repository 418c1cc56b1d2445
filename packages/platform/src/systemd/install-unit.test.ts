import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { linuxFiles } from '../files/linux-files.js';
import { stopMarkPaths } from '../services/stop-mark.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { installUnit } from './install-unit.js';
import { Systemctl } from './systemctl.js';
import { startScriptName } from './unit-file.js';

test.each(['zz-etcd-agent.conf', startScriptName])(
  'a stop mark is discarded only if %s was different',
  async (file) => {
    const unitDirectory = temporaryDirectory();
    const at = (name: string) => join(unitDirectory, name);
    const unit = {
      binary: at('etcd'),
      environmentFile: at('etcd.conf'),
      dataDir: at('data'),
      firstStartPermitFile: at('permit'),
      diskVerifiedFile: at('verified'),
    };
    const name = 'etcd.service';
    const systemctl = new Systemctl(name, async () => ({
      kind: 'exited',
      code: 0,
      stdout: 'LoadState=loaded\n',
      stderr: '',
    }));
    const install = () => installUnit(unit, { name, unitDirectory, files: linuxFiles, systemctl });
    const marks = Object.values(stopMarkPaths(unit.diskVerifiedFile));
    await install();
    for (const path of marks) writeFileSync(path, '');
    await install();
    expect(marks.filter(existsSync)).toEqual(marks);
    appendFileSync(at(`${name}.d/${file}`), '# older release\n');
    await install();
    expect(marks.filter(existsSync)).toEqual([]);
  },
);
