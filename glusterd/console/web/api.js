// Calls the JSON API that docs/reference/console-api.md describes.

const READ_TIMEOUT_MS = 15000;

async function call(resource, options) {
  // fetch() refuses a URL with a password, which a relative one would inherit from the page.
  const response = await fetch(new URL(`api/${resource}`, location.origin + location.pathname), options);
  if (response.status === 401) location.reload();  // the session has ended, so the login page appears
  if (response.ok) return response.json();
  const isJson = response.headers.get('Content-Type') === 'application/json';
  throw new Error(isJson ? (await response.json()).error : (await response.text()).trim());
}

export const get = (resource) => call(resource, {signal: AbortSignal.timeout(READ_TIMEOUT_MS)});
export const post = (resource, body) =>
  call(resource, {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify(body)});
