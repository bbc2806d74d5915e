// SPDX-License-Identifier: Apache-2.0
//
// Where is the thing with this name or address? gtmd searches the configuration and the records, so that no large list comes to
// the browser. Nodes and drills are few, and are filtered here.
import type {JSX} from 'preact';
import {useEffect, useRef} from 'preact/hooks';
import {useRead, useVersion} from '../live/live.ts';
import {go, useAddress} from '../parts/hooks.ts';
import {Empty, Loaded, Remark} from '../parts/states.tsx';
import {Section} from '../parts/text.tsx';
import {KINDS, ofKind, SEARCH_CHARS_MAX, textOf} from '../say/search.ts';
import {address, count, num, query, visible} from '../say/words.ts';
import type {Drill, Found, Many, NodeList, One, Search} from '../shapes.ts';

/** The field in the menu. The key "/" leads to it. */
export function SearchField({asked}: {asked: () => void}): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const pressed = (event: KeyboardEvent): void => {
      const typing = event.target instanceof Element && event.target.matches('input, select');
      if (event.key !== '/' || typing || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      field.current?.focus();
      field.current?.select();
    };
    addEventListener('keydown', pressed);
    return () => removeEventListener('keydown', pressed);
  }, []);
  const submit = (event: Event): void => {
    event.preventDefault();
    go(address('search', {text: field.current?.value.trim()}));
    asked();
  };
  return (
    <form class="search" role="search" aria-label="Everything" onSubmit={submit}>
      <label>
        <span class="sr">Search</span>
        <input
          ref={field}
          type="search"
          placeholder="Search  /"
          maxLength={SEARCH_CHARS_MAX}
          autocapitalize="off"
          spellcheck={false}
        />
      </label>
    </form>
  );
}

function Results({found, more, text}: {found: Found[]; more: Search['more']; text: string}): JSX.Element {
  return (
    <>
      {Object.entries(KINDS).map(([kind, {title, href}]) => {
        const own = ofKind(found, kind, text);
        const others = more[kind];
        return own.length ? (
          <Section key={kind} title={title} note={others ? `${num(others)} more are not shown. Type more to find them.` : null}>
            <ul class="found">
              {own.map((one, i) => (
                <li key={i}>
                  <a href={href(one)}>{one.name}</a>
                  <code>
                    {kind === 'name' ? one.detail && `policy ${one.detail}` : [one.type, one.detail].filter(Boolean).join(' ')}
                  </code>
                  <span class="note">{one.in ? `in ${one.in}` : ''}</span>
                </li>
              ))}
            </ul>
          </Section>
        ) : null;
      })}
    </>
  );
}

export function SearchView(): JSX.Element {
  const text = textOf(useAddress().chosen('text') ?? '');
  const version = useVersion('intent');
  const read = useRead<One<Search>>(text ? `/search${query({text})}` : null, version);
  const nodes = useRead<NodeList>(text ? '/nodes' : null, version);
  const drills = useRead<Many<Drill>>(text ? '/drills?runs=1' : null, version);
  const few = [
    ...[...(nodes.data?.items ?? []), ...(nodes.data?.missing ?? [])].map((one) => ({
      kind: 'node',
      name: one.name,
      in: null,
      detail: one.api,
    })),
    ...(drills.data?.items ?? []).map(({name}) => ({kind: 'drill', name, in: null, detail: null})),
  ].filter(({name, detail}) => `${name}\n${detail ?? ''}`.toLowerCase().includes(text.toLowerCase()));
  if (!text)
    return (
      <Empty title="Search" text="Type a part of a name or an address into the search field in the menu, and press Enter." />
    );
  return (
    <Loaded read={read} whole>
      {({item}) => {
        const found = [...item.found, ...few];
        const total = Object.values(item.more).reduce((sum, n) => sum + n, found.length);
        return (
          <>
            <h1 class="title">
              {total ? count(total, 'result') : 'No results'} for <span class="name">{visible(text)}</span>
            </h1>
            {item.all_records ? null : (
              <Remark state="unknown" text="Not all DNS records were searched. The view Zones searches a whole zone." />
            )}
            {nodes.error || drills.error ? <Remark state="unknown" text="Nodes or drills could not be searched." /> : null}
            <Results found={found} more={item.more} text={text} />
          </>
        );
      }}
    </Loaded>
  );
}
