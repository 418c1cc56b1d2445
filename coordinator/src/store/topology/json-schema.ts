/** Returns the topology's JSON schema, which editors can load with `# yaml-language-server: $schema=...`. */
import * as z from 'zod';
import { topologySchema } from './schema.js';

export function topologyJsonSchema(): object {
  return z.toJSONSchema(topologySchema, { io: 'input', unrepresentable: 'any' });
}
