// npm run bench -- first-cluster. The benchmark needs booted hosts, so its code is compiled together with the host tests.
import '../test/dist/hosts/bench/first-cluster.js';
