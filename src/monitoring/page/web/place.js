// A place is what the page shows: a view and its parameters. The URL holds it, as in #locks?prefix=orders/.

export function currentPlace() {
  const [, view, query] = location.hash.match(/^#?([^?]*)\??(.*)$/);
  return {...Object.fromEntries(new URLSearchParams(query)), view: view || 'overview'};
}

export function urlOf({view, ...parameters}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value))
      .toString().replaceAll('%2F', '/').replaceAll('%3A', ':');
  return `#${view}${query && '?'}${query}`;
}
