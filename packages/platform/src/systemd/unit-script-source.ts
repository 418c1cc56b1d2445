/** The bundler replaces this module with one that contains the text. */
import { readFileSync } from 'node:fs';

export function unitScriptSource(): string {
  return readFileSync(new URL('../../static/etcd-unit.sh', import.meta.url), 'utf8');
}
