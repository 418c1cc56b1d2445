/** Builds the regular expression of a `semanage fcontext` rule for one file or for a directory and its contents. */
export function selinuxFileContextPattern(path: string, extent: 'file' | 'tree'): string {
  // The policy looks up /usr/local/lib as /usr/lib, and semanage rejects rules for the alias.
  const canonical = path.replace(/^\/usr\/local\/lib(32|64)?\//, '/usr/lib/');
  const literal = canonical.replace(/[.+*?^$|()[\]{}\\]/g, '\\$&').replaceAll(' ', '\\x20');
  return extent === 'tree' ? `${literal}(/.*)?` : literal;
}
