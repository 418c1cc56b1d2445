import { parse } from 'yaml';
import { normalizeLineEndings } from './decode-text.js';

/**
 * Parses another program's YAML file as Go's libraries do: YAML 1.1, and the last duplicate key wins. Returns undefined
 * for invalid input. The parser's message is dropped because it quotes the file, which may contain secrets.
 */
export function readLenientYaml(text: string): unknown {
  try {
    return parse(normalizeLineEndings(text), { version: '1.1', uniqueKeys: false, logLevel: 'error' });
  } catch {
    return undefined;
  }
}
