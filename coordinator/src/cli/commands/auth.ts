/** `coordinator auth status|enable|disable`. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import {
  disableAuthentication,
  enableAuthentication,
  lockedOutText,
  readAuthentication,
} from '../../operations/clients/authentication.js';
import { table } from '../output/table.js';

export async function authStatus({ stateDir }: CommandContext): Promise<View> {
  const { isOn, rows, locked } = await readAuthentication(stateDir);
  return {
    document: { kind: 'AccessControl', enabled: isOn, users: rows, lockedOut: locked },
    table: [
      `access control is ${isOn ? 'on' : 'off'}`,
      ...(rows.length === 0
        ? []
        : [
            table(
              ['USER', 'ROLES', 'USED BY'],
              rows.map(({ name, roles, usedBy }) => [name, roles.join(', '), usedBy.join(', ')]),
            ),
          ]),
    ].join('\n\n'),
    exit: isOn && locked.length > 0 ? 'degraded' : 'ok',
    notes:
      locked.length === 0
        ? []
        : [...locked.map(lockedOutText), `next: ${refusals.lockedOut({ locked }).next}`],
  };
}

export async function authEnable(context: CommandContext, yes: boolean): Promise<View> {
  const hosts = await enableAuthentication(context, yes);
  const document = { kind: 'AccessControl', enabled: true };
  if (hosts === 'alreadyEnabled') return { document, table: 'access control is on already' };
  return {
    document,
    table: 'access control is on',
    notes: [
      ...(hosts.length === 0 ? [] : [`connected: ${hosts.join(', ')}`]),
      `where an application is refused: ${coordinator()} auth disable`,
    ],
  };
}

export async function authDisable(context: CommandContext, yes: boolean): Promise<View> {
  await disableAuthentication(context, yes);
  return {
    document: { kind: 'AccessControl', enabled: false },
    table: 'access control is off; users and roles stay',
  };
}
