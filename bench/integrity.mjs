// npm run bench -- integrity. The benchmark uses the test clusters, so its code is compiled together with the tests.
await import('../test/dist/bench/integrity.js');
