/** Certificates over their life. */
import { Argument, Option } from 'commander';
import { type Program, programs } from '../../operations/clients/plan/settings.js';
import type { AuthorityName } from '../../store/ca/plan/renewal.js';
import { command, commandGroup, context, runCommand } from './program.js';

export function certificateCommands(): void {
  const certs = commandGroup('certs', 'show, renew, issue and revoke certificates, and exchange their CAs');
  command(certs, 'check', 'list all certificates and CAs, and when they expire').action(() =>
    runCommand(async () => (await import('../commands/certs.js')).certsCheck(await context())),
  );
  command(certs, 'renew [nodes...]', 'make certificates anew for the same keys; nothing restarts')
    .option('--due', 'only those past two thirds of their life')
    .option('--dry-run', 'rehearse, print the steps and change nothing')
    .action((nodes: string[], options: { due?: boolean; dryRun?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/certs.js')).certsRenew(
          await context(),
          {
            nodes,
            due: options.due === true,
          },
          options.dryRun === true,
        ),
      ),
    );
  command(certs, 'client <name>', 'make a certificate for an application, or renew it')
    .option('--out <dir>', 'where the files are written; left out: a directory with its name')
    .option('--csr <file>', 'certify the key of this request; the key stays where it is')
    // In this order: the other one would make it true where nothing is said.
    .option('--cn', 'with its name as common name; so it is for most programs')
    .option('--no-cn', "without a common name, which etcd takes for a user's")
    .option('--expiry <duration>', 'how long it is valid, such as 2160h; left out: pki.expiry')
    .addOption(new Option('--for <program>', 'print the settings of this program').choices(programs))
    .action((name: string, options: ClientOptions) =>
      runCommand(async () =>
        (await import('../commands/clients.js')).certsClient(await context(), {
          ...{ name, out: options.out, csr: options.csr, cn: options.cn },
          ...{ expiry: options.expiry, program: options.for },
        }),
      ),
    );
  command(certs, 'list', 'list the certificates of applications').action(() =>
    runCommand(async () => (await import('../commands/clients.js')).certsList(await context())),
  );
  command(certs, 'revoke [name|serial]', "revoke an application's certificates, or the operator's")
    .option('--operator', "replace the operator's key and revoke its previous certificates")
    .option('--dry-run', 'print the steps and change nothing')
    .option('-y, --yes', 'do not ask')
    .action((which: string | undefined, options: { operator?: boolean; dryRun?: boolean; yes?: boolean }) =>
      runCommand(async () =>
        (await import('../commands/revoke.js')).certsRevoke(await context(), which, options),
      ),
    );
  command(certs, 'rotate-ca', 'rotate the CAs with a rolling restart')
    .addArgument(
      new Argument('[cas...]', 'the CAs to rotate (default: all)').choices(['etcd', 'peer', 'agent']),
    )
    .option('--stolen', 'a CA key is compromised: drop the previous CAs at once')
    .addOption(
      new Option('--finish', 'drop the previous CAs, once no application needs them').conflicts('stolen'),
    )
    .addOption(new Option('--abort', 'return to the previous CAs').conflicts(['stolen', 'finish']))
    .option('--dry-run', 'rehearse, print the steps and change nothing')
    .option('-y, --yes', 'do not ask')
    .action(
      (
        authorities: AuthorityName[],
        { stolen = false, finish, abort, dryRun = false, yes = false }: RotateOptions,
      ) =>
        runCommand(async () => {
          const { rotateCa } = await import('../commands/rotate-ca.js');
          const action = finish ? 'finish' : abort ? 'abort' : 'rotate';
          return rotateCa(await context(), { action, authorities, stolen }, { dryRun, yes });
        }),
    );
}

export function accessCommands(): void {
  const auth = commandGroup('auth', "show, enable and disable etcd's authentication");
  command(auth, 'status', 'show authentication status, users, and applications that lack access').action(() =>
    runCommand(async () => (await import('../commands/auth.js')).authStatus(await context())),
  );
  for (const [name, summary] of [
    ['enable', 'enable authentication, unless a known application would lose access'],
    ['disable', 'disable authentication; users and roles are kept'],
  ] as const)
    command(auth, name, summary)
      .option('--dry-run', 'print the steps and change nothing')
      .option('-y, --yes', 'do not ask')
      .action((flags: { yes?: boolean; dryRun?: boolean }) =>
        runCommand(async () =>
          (await import('../commands/auth.js')).authSwitch(await context(), name === 'enable', flags),
        ),
      );
}

type RotateOptions = Partial<Record<'stolen' | 'finish' | 'abort' | 'dryRun' | 'yes', boolean>>;

interface ClientOptions {
  readonly out?: string;
  readonly csr?: string;
  readonly cn?: boolean;
  readonly expiry?: string;
  readonly for?: Program;
}
