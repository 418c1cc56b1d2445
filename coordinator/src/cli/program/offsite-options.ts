/** Options of the commands that read from the backup bucket. */
import { Option } from 'commander';

export function recoveryFileOption(): Option {
  return new Option('--recovery-file <file>', 'recovery file or age identity file for decryption').env(
    'COORDINATOR_RECOVERY_FILE',
  );
}

export function credentialsFileOption(): Option {
  return new Option(
    '--credentials-file <file>',
    "S3 credentials that can read the bucket, instead of the topology's",
  ).env('COORDINATOR_CREDENTIALS_FILE');
}
