import { generateX25519Identity, identityToRecipient } from 'age-encryption';

/** Generates an X25519 key pair, which every release of the `age` program supports. */
export async function generateIdentity(): Promise<{ identity: string; recipient: string }> {
  const identity = await generateX25519Identity();
  return { identity, recipient: await recipientOf(identity) };
}

/** Returns the public key of a private key. */
export function recipientOf(identity: string): Promise<string> {
  return identityToRecipient(identity);
}
