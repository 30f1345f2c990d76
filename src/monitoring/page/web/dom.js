// Builds elements, and updates the page in place. A string always becomes a text node, never markup.

// Flattens nested lists, and leaves out what a false condition gave.
const nodesOf = (content) => [content].flat(Infinity).filter(Boolean)
    .map((each) => each instanceof Node ? each : document.createTextNode(each));

// `kind` is a tag with classes, such as 'td.number'. An object as the first of `content` has the attributes.
export function el(kind, ...content) {
  const [tag, ...classes] = kind.split('.');
  const element = document.createElement(tag);
  if (classes.length > 0) element.className = classes.join(' ');
  const attributes = content[0]?.constructor === Object ? content.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (value) element.setAttribute(name, value);
  }
  element.append(...nodesOf(content));
  return element;
}

// Gives each node an identity: its data-key, or else its place among the siblings of its kind.
function byIdentity(nodes) {
  const counts = new Map();
  return new Map(nodes.map((node) => {
    const kind = `${node.nodeName} ${node.dataset?.key ?? node.className}`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    return [`${counts.get(kind)} ${kind}`, node];
  }));
}

function patchNode(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old instanceof Text) {
    old.data = fresh.data;
    return;
  }
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const {name, value} of fresh.attributes) old.setAttribute(name, value);
  patch(old, [...fresh.childNodes]);
}

// Makes `content` the children of `parent`. Nodes that stay are not touched, so they keep focus and selection.
export function patch(parent, content) {
  const old = byIdentity([...parent.childNodes]);
  const fresh = byIdentity(nodesOf(content));
  for (const [identity, node] of old) {
    if (!fresh.has(identity)) node.remove();
  }
  let next = parent.firstChild;
  for (const [identity, node] of fresh) {
    const kept = old.get(identity);
    if (kept) patchNode(kept, node);
    if (kept === next) next = next.nextSibling;
    else parent.insertBefore(kept ?? node, next);
  }
}

// Like patch(), for the rows that somebody reads. They stay at their place on the screen while rows above them come and
// go. If the focused row goes, a neighbour gets the focus.
export function patchInView(parent, content) {
  const top = (row) => row.getBoundingClientRect().top;
  const rows = scrollY > 0 ? [...parent.querySelectorAll('tr[data-key]')] : [];
  const anchors = rows.map((row) => [row, top(row)]).filter(([, y]) => y >= 0);
  const links = [...parent.querySelectorAll('a')];
  const focused = links.indexOf(document.activeElement);
  patch(parent, content);
  const [anchor, y] = anchors.find(([row]) => row.isConnected) ?? [];
  if (anchor) scrollBy(0, top(anchor) - y);
  if (focused >= 0 && !links[focused].isConnected) {
    const neighbours = [...links.slice(focused), ...links.slice(0, focused).reverse(), parent];
    neighbours.find((each) => each.isConnected).focus({preventScroll: true});
  }
}
