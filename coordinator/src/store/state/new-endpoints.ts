/**
 * Remembers the client endpoints that are newer than a running Patroni. The file only supports a refusal, so a damaged one
 * counts as empty.
 */
import * as z from 'zod';
import { parseJson, type StateDir } from './state-dir.js';

const file = 'new-endpoints.json';

const newEndpointSchema = z.object({
  url: z.string(),
  /** The leases of the Patroni members that were running when it opened. Omitted until it has opened. */
  olderLeases: z.array(z.string()).optional(),
});
export type NewEndpoint = z.infer<typeof newEndpointSchema>;

const fileSchema = z.object({ endpoints: z.array(newEndpointSchema) });

export async function readNewEndpoints(state: StateDir): Promise<NewEndpoint[]> {
  return fileSchema.safeParse(parseJson((await state.text(file)) ?? '')).data?.endpoints ?? [];
}

export function saveNewEndpoints(state: StateDir, endpoints: readonly NewEndpoint[]): Promise<void> {
  return endpoints.length === 0 ? state.remove(file) : state.writeJson({ endpoints }, file);
}
