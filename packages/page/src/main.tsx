/** Entry point of the page that `coordinator ui` serves. */
import { render } from 'preact';
import { App } from './components/app.js';

render(<App />, document.getElementById('page')!);
