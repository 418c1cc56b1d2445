// npm run bench -- backup. The benchmark uses the test clusters, so its code is compiled together with the tests.
import '../test/dist/worlds/s3/install.js';

await import('../test/dist/bench/backup.js');
