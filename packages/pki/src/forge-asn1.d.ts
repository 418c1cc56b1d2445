// Types for node-forge's ASN.1 module. It is imported on its own because loading the full library takes about ten times
// as much memory and time (10 MB and 40 ms).
declare module 'node-forge/lib/asn1.js' {
  import type { asn1 } from 'node-forge';

  const lib: typeof asn1;
  export default lib;
}
