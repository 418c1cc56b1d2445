import { parse } from 'yaml';
import { normalizeLineEndings } from './decode-text.js';

/**
 * Parses another program's YAML file as Go's libraries do: YAML 1.1, and the last duplicate key wins. Returns undefined
 * for invalid input. The parser's message is dropped because it quotes the file, which may contain secrets.
 *
 * @param schema `failsafe` reads every scalar as a string
 */
export function readLenientYaml(text: string, schema: 'yaml-1.1' | 'failsafe' = 'yaml-1.1'): unknown {
  try {
    return parse(normalizeLineEndings(text), {
      version: '1.1',
      schema,
      uniqueKeys: false,
      logLevel: 'error',
    });
  } catch {
    return undefined;
  }
}
