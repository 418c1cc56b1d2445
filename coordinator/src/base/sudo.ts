/** Returns the user who became root with sudo, or undefined if this process did not get root that way. */
export function sudoUser(): string | undefined {
  const user = process.env.SUDO_USER;
  return process.getuid?.() === 0 && user !== '' && user !== 'root' ? user : undefined;
}
