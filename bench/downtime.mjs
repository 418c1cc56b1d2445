// npm run bench -- downtime. The benchmark needs booted hosts, so its code is compiled together with the host tests.
import '../test/dist/hosts/bench/downtime.js';
