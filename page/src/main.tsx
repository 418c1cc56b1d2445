/** Entry point of the page that `coordinator ui` serves. */
import { render } from 'preact';

render(<h1>etcd cluster</h1>, document.getElementById('page')!);
