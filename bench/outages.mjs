// npm run bench -- outages. The benchmark needs booted hosts, so its code is compiled together with the host tests.
import '../test/dist/hosts/bench/outages.js';
