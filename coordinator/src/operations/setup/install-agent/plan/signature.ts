/** Recognizes a package that dnf, yum or rpm rejected because of its signature. */
import { rerunAdvice } from '../../../../base/advice/retry.js';

/** Returns advice if the package manager's output reports a missing signature or an unknown key. */
export function packageSignatureAdvice(
  node: string,
  output: string,
): { cause: string; next: string } | undefined {
  if (/Public key for \S+ is not installed|does not verify: .*NOKEY/.test(output))
    return {
      cause: `${node} does not trust the key that signed the package`,
      next: `import the public key on ${node} with: rpm --import KEY.asc; then ${rerunAdvice}`,
    };
  if (/Package \S+ is not signed|does not verify: no signature|The package is not signed/.test(output))
    return {
      cause: `${node} accepts only signed packages, and this package is not signed`,
      next: `build signed packages with: npm run package -- --sign KEY; import the public key on ${node} with: rpm --import KEY.asc; then ${rerunAdvice}`,
    };
  return undefined;
}
