/** The commands that manage certificates and etcd authentication. */
import { clientPrograms } from '../../operations/security/clients/plan/settings.js';
import { defineParentCommand, defineSubcommand } from './define.js';
import { choiceArguments, flagOption, listOption, positionalArgument, stringOption } from './parameters.js';
import { disconnectClientsFlag, dryRunFlag, yesFlag } from './shared-options.js';

const printSteps = dryRunFlag('print the steps without making changes');
const testCertificates = dryRunFlag('test the new certificates and print the steps without making changes');

export const securityCommands = {
  certs: defineParentCommand({
    group: 'Maintain',
    summary: 'list, issue, renew and revoke certificates, and rotate CAs',
  }),
  'certs check': defineSubcommand({
    summary: 'list all certificates and CAs with their expiration dates',
    options: {},
    examples: ['certs check', 'certs check -o json'],
  }),
  'certs renew': defineSubcommand({
    summary: 'renew certificates, keeping their keys; no restart is needed',
    // The daily timer runs this command.
    agentCopies: 'always',
    options: {
      nodes: positionalArgument('[nodes...]'),
      due: flagOption('--due', 'renew only certificates past two thirds of their lifetime'),
      dryRun: testCertificates,
    },
    examples: ['certs renew --due', 'certs renew etcd1'],
  }),
  'certs client': defineSubcommand({
    summary:
      "issue or renew an application's certificate, and give it an etcd user if authentication is enabled",
    options: {
      name: positionalArgument('<name>'),
      out: stringOption('--out <dir>', 'output directory (default: named after the application)'),
      csr: stringOption('--csr <file>', 'sign this certificate request instead of generating a key'),
      // Define --cn before --no-cn. Otherwise Commander would default the option to true.
      cn: flagOption('--cn', 'use the application name as the common name (the default for most programs)'),
      noCn: flagOption('--no-cn', 'omit the common name, which etcd treats as a user name'),
      expiry: stringOption('--expiry <duration>', 'certificate lifetime, such as 90d (default: pki.expiry)'),
      program: stringOption('--for <program>', 'print the connection settings for this program').choices(
        clientPrograms,
        { kubernetes: 'kube-apiserver' },
      ),
      prefixes: listOption(
        '--prefix <prefix>',
        'grant these keys instead of /NAME/, or /service/NAME/ for Patroni; can be repeated',
      ),
      newPassword: flagOption(
        '--new-password',
        "replace the user's password; the previous one stops working at once",
      ),
      disconnectClients: disconnectClientsFlag,
    },
    examples: ['certs client db1 --for patroni', 'certs client billing --prefix /billing/'],
  }),
  'certs list': defineSubcommand({
    summary: 'list application certificates',
    options: {},
    examples: ['certs list', 'certs list -o json'],
  }),
  'certs revoke': defineSubcommand({
    summary: 'revoke the certificates of an application, a node or the operator, with a rolling restart',
    options: {
      which: positionalArgument('[name|serial]'),
      operator: flagOption('--operator', "replace the operator's key and revoke its previous certificates"),
      dryRun: printSteps,
      yes: yesFlag,
    },
    examples: ['certs revoke app', 'certs revoke node/etcd1 --dry-run'],
  }),
  'certs rotate-ca': defineSubcommand({
    summary: 'rotate the CAs with a rolling restart',
    options: {
      authorities: choiceArguments('[cas...]', 'the CAs to rotate (default: all)', ['etcd', 'peer', 'agent']),
      stolen: flagOption(
        '--stolen',
        "after a compromise: drop the previous CAs at once, and replace the nodes' keys",
      ),
      finish: flagOption(
        '--finish',
        'drop the previous CAs with a rolling restart, once no application needs them',
        {
          conflicts: ['stolen'],
        },
      ),
      abort: flagOption('--abort', 'roll back to the previous CAs', { conflicts: ['stolen', 'finish'] }),
      disconnectClients: disconnectClientsFlag,
      dryRun: testCertificates,
      yes: yesFlag,
    },
    examples: ['certs rotate-ca --dry-run', 'certs rotate-ca --finish'],
  }),
  auth: defineParentCommand({ group: 'Maintain', summary: 'show, enable and disable etcd authentication' }),
  'auth status': defineSubcommand({
    summary: 'show the authentication status, the users, and any applications that lack access',
    options: {},
    examples: ['auth status', 'auth status -o json'],
  }),
  'auth enable': defineSubcommand({
    summary: 'enable authentication, unless a known application would lose access',
    options: { disconnectClients: disconnectClientsFlag, dryRun: printSteps, yes: yesFlag },
    examples: ['auth enable --dry-run', 'auth enable --yes'],
  }),
  'auth disable': defineSubcommand({
    summary: 'disable authentication; users and roles are kept',
    options: { dryRun: printSteps, yes: yesFlag },
    examples: ['auth disable', 'auth disable --yes'],
  }),
};
