// SPDX-License-Identifier: Apache-2.0
//
// What is in force, everywhere? Who changed what, and why? Is the record whole?
import type {JSX} from 'preact';
import {useEffect} from 'preact/hooks';
import {useLive, useRead, useVersion} from '../live/live.ts';
import {Act, type Deed} from '../parts/act.tsx';
import {go, useAddress, useSteady} from '../parts/hooks.ts';
import {Empty, Loaded, Remark} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Pager, Table} from '../parts/table.tsx';
import {Cli, Folded, Linked, Prose, Section, When} from '../parts/text.tsx';
import {KEPT, onOf} from '../say/revisions.ts';
import {address, addressOf, command, listed, num, query} from '../say/words.ts';
import type {Chain, ClusterNode, Diff, Entry, Intent, IntentChange, Many, One, Overview, Revision} from '../shapes.ts';
import {Keeps, RollOut} from './audit_rollout.tsx';

const REVISIONS = 12;
const ENTRIES = 30;
const OBJECTS_SHOWN = 50;
const SPREADS_MS = 2000;
const NODES_MS = 60_000;

function ChainLine({chain: {sound, first, last, hash, error, checked}}: {chain: Chain}): JSX.Element {
  if (!sound)
    return (
      <p class="chain broken" role="alert">
        <Sym state="down" />
        <span>
          The audit chain is broken: <Prose text={error} />
        </span>
      </p>
    );
  return (
    <p class="chain">
      <Sym state="ok" />
      {hash ? (
        <span>
          The audit chain is intact: entries {num(first)} to {num(last)}, checked at <When time={checked} />. Its last hash is{' '}
          <code>{hash}</code>. Keep a copy of that hash elsewhere, so that you can detect a rewritten chain.
        </span>
      ) : (
        <span>The audit chain has no entry yet.</span>
      )}
    </p>
  );
}

function Objects({diff}: {diff: Diff}): JSX.Element {
  const more = diff.objects_more + Math.max(0, diff.objects.length - OBJECTS_SHOWN);
  return (
    <>
      <ul class="objects">
        {diff.objects.slice(0, OBJECTS_SHOWN).map(({kind, name, change, fields, fields_more: others}, i) => (
          <li key={i}>
            <b class={`d-${change}`}>{change}</b> {kind} <b>{name}</b>
            {fields?.map(({path, before, after}) => (
              <span key={path} class="field">
                {path}{' '}
                {change === 'added' ? null : (
                  <>
                    <del>{before ?? 'not set'}</del> →{' '}
                  </>
                )}
                <ins>{after ?? 'not set'}</ins>
              </span>
            ))}
            {others ? <span class="field note">and {num(others)} more</span> : null}
          </li>
        ))}
      </ul>
      {more ? <p class="note">and {num(more)} more</p> : null}
    </>
  );
}

function Lines({file: {name, lines = [], lines_more: more}}: {file: Diff['files'][number]}): JSX.Element {
  return (
    <div class="diff" role="region" tabIndex={0} aria-label={`Lines of ${name}`}>
      <p class="file">{name}</p>
      {lines.map(({sign, number, text}, i) => (
        <div key={i} class={{'+': 'plus', '-': 'minus', ' ': ''}[sign]}>
          <span class="ln">{number}</span>
          <span class="sign">{sign === '-' ? '−' : sign}</span>
          <code>{text}</code>
        </div>
      ))}
      {more ? <p class="file">and {num(more)} more lines</p> : null}
    </div>
  );
}

function rollbackDeed(to: number): Deed<IntentChange> {
  return {
    label: `Roll back to revision ${to}`,
    word: String(to),
    cli: command('rollback', '--to', String(to), '--dry-run'),
    method: 'POST',
    route: '/intent/rollback',
    path: '/intent/rollback',
    body: (seen) => ({to, expect_rev: seen?.base_rev}),
    show: (seen) => (
      <>
        <p>
          {seen.changed ? `Dry run, against revision ${seen.base_rev}:` : 'Dry run: this revision is the same as the active one.'}
        </p>
        <Objects diff={seen.diff} />
        {seen.diff.files.length ? (
          <p>
            Files that change:{' '}
            {listed(
              seen.diff.files.map((file) => file.name),
              8,
            )}
            .
          </p>
        ) : null}
        {seen.mass_delete.map((text) => (
          <p key={text}>
            <b>{text}</b>. This needs gtmctl with --allow-mass-delete.
          </p>
        ))}
      </>
    ),
    blocked: (seen) => !seen.changed || seen.mass_delete.length > 0,
    terms: (seen) => String(seen.base_rev),
    danger: true,
  };
}

/** To compare a revision gtmd parses it. One that may have killed a node is not parsed because somebody opens a page. */
function Changed({revision, tried = false}: {revision: Revision; tried?: boolean}): JSX.Element {
  const {rev, taken_back: why} = revision;
  const {overview: now} = useLive().feed;
  const suspect = now?.status.kept?.intents.find((one) => one.rev === rev && one.state === 'suspect');
  const shunned = Boolean(why ?? suspect ?? tried);
  const follows = now?.status.kept?.intents.some((one) => one.rev === revision.parent && one.state === 'suspect');
  const diff = useRead<One<Diff>>(shunned || follows ? null : `/intent/diff?to=${rev}`, useVersion());
  const back = revision.current ? revision.parent : shunned ? null : rev;
  if (shunned)
    return (
      <Section
        title={`Revision ${rev} ${why ? 'was reverted' : suspect ? 'is quarantined on this node' : 'is being rolled out'}`}
      >
        <Remark
          state={why ? 'aborted' : suspect ? 'down' : 'run'}
          text={why ?? suspect?.death ?? 'Its changes are shown when the rollout has passed.'}
        />
        {back ? <Act deed={rollbackDeed(back)} /> : null}
      </Section>
    );
  if (follows)
    return (
      <Section title={`Changes in revision ${rev}`}>
        <p class="note more">The diff is hidden, because revision {revision.parent} is quarantined on this node.</p>
        {revision.current ? null : <Act deed={rollbackDeed(rev)} />}
      </Section>
    );
  return (
    <Section title={`Changes in revision ${rev}`}>
      <Loaded read={diff}>
        {({item}) => (
          <>
            {item.changed ? null : <p class="note more">No file was changed.</p>}
            <Objects diff={item} />
            {item.files.slice(0, 20).map((file) => (
              <Lines key={file.name} file={file} />
            ))}
            {item.files.length > 20 ? <p class="note">and {num(item.files.length - 20)} more files</p> : null}
          </>
        )}
      </Loaded>
      {back ? <Act deed={rollbackDeed(back)} /> : null}
    </Section>
  );
}

function Older({rev}: {rev: number}): JSX.Element {
  const read = useRead<One<Revision>>(`/intent/revisions/${rev}`, useVersion());
  return (
    <div>
      <Loaded read={read}>{({item}) => <Changed revision={item} />}</Loaded>
    </div>
  );
}

function Revisions({revisions}: {revisions: Revision[]}): JSX.Element {
  const {chosen} = useAddress();
  const {rows, box} = useSteady(revisions, ({rev}) => String(rev));
  const shown = chosen('rev') ? revisions.find(({rev}) => String(rev) === chosen('rev')) : revisions[0];
  return (
    <div class="two revs">
      <Section title="Revisions">
        <ol class="rev-list" ref={box}>
          {rows.map(({key, item: {rev, reason, who, time, taken_back: back, here}}) => (
            <li key={key} class={rev === shown?.rev ? 'on' : ''}>
              <button
                type="button"
                aria-pressed={rev === shown?.rev}
                onClick={() => go(address('audit', {rev, before: chosen('before')}))}
              >
                <b>{rev}</b>
                <span class="rev-why">
                  {reason ?? 'no reason was given'}
                  <span class="note">{[who, back ? 'reverted' : here && KEPT[here]?.text].filter(Boolean).join('; ')}</span>
                </span>
                <When time={time} />
              </button>
            </li>
          ))}
        </ol>
        {revisions.length === REVISIONS ? <Cli text="gtmctl history" /> : null}
      </Section>
      {shown ? (
        <Changed revision={shown} tried={shown.rev > (revisions.find(({current}) => current)?.rev ?? 0)} />
      ) : (
        <Older rev={Number(chosen('rev'))} />
      )}
    </div>
  );
}

/** A standalone node has its file, and no revisions. */
function InForce({now}: {now: Overview}): JSX.Element {
  const version = useVersion('intent');
  const cluster = Boolean(now.status.cluster);
  const intent = useRead<One<Intent>>(cluster ? '/intent' : null, version);
  const nodes = useRead<Many<ClusterNode>>(
    cluster ? '/nodes' : null,
    `${version} ${now.status.cluster?.nodes.total ?? 0} ${now.status.problems.critical}`,
    {everyMs: NODES_MS},
  );
  const {path, loaded_at: loaded} = now.status.intent;
  const refused = now.problems.some((problem) => problem.name === 'ConfigReloadFailed');
  const spreads = nodes.data?.items.some(
    (node) => node.intent !== intent.data?.item.current_rev && node.state !== 'stepped_back',
  );
  useEffect(() => {
    // This node has no event when another one takes a revision.
    const timer = spreads ? setTimeout(nodes.again, SPREADS_MS) : undefined;
    return () => clearTimeout(timer);
  }, [nodes.data, spreads]);
  if (!cluster)
    return (
      <>
        <h1 class="title">
          {now.problems.some(({name, subject}) => name === 'SteppedBack' && subject === 'intent')
            ? 'This node crashed after it loaded its configuration; the previous configuration is active'
            : refused
              ? 'The configuration could not be loaded; the previous configuration is active'
              : 'The configuration that this node has loaded is active'}
        </h1>
        <p class="lead">
          {path}, loaded at <When time={loaded} />.
        </p>
      </>
    );
  return (
    <Loaded read={intent} whole>
      {({item}) =>
        item.current_rev ? (
          <>
            <h1 class="title">
              <Prose text={onOf(item.current_rev, nodes.data?.items ?? [], now.rollout)} />
            </h1>
            {item.problem ? (
              <Remark state="degraded" text={`This node serves revision ${item.served_rev}: ${item.problem}`} />
            ) : null}
          </>
        ) : (
          <Empty
            title="No configuration has been applied yet"
            text="This command creates revision 1:"
            cli="gtmctl apply -f cluster.yaml"
          />
        )
      }
    </Loaded>
  );
}

function Entries({entries}: {entries: Entry[]}): JSX.Element {
  return (
    <Table
      caption="Audit entries"
      class="audit"
      items={entries}
      keyOf={({seq}) => String(seq)}
      columns={[
        {title: 'No.', cell: ({seq}) => num(seq)},
        {title: 'When', cell: ({at}) => <When time={at} />},
        {
          title: 'Who',
          cell: ({who, role}) => (
            <>
              {who} <span class="note">{role === who ? null : role}</span>
            </>
          ),
        },
        {title: 'Action', cell: ({verb, damaged}) => (damaged ? <span class="bad-text">cannot be read</span> : verb)},
        {title: 'Object', cell: ({subject}) => <Linked href={addressOf(subject ?? '')}>{subject}</Linked>},
        {title: 'Reason', class: 'why', cell: ({why}) => <Prose text={why} />},
      ]}
    />
  );
}

export function AuditView({now}: {now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const before = chosen('before');
  const version = useVersion('audit');
  const chain = useRead<One<Chain>>('/audit/verify?recent=true', version);
  const history = useRead<Many<Revision>>(now.status.cluster ? `/intent/history?limit=${REVISIONS}` : null, useVersion('intent'));
  const entries = useRead<Many<Entry>>(`/audit${query({order: 'newest', before, limit: ENTRIES})}`, version, {keep: true});
  const page = (to: number | null): string => address('audit', {rev: chosen('rev'), before: to});
  return (
    <>
      <InForce now={now} />
      <Loaded read={chain}>{({item}) => <ChainLine chain={item} />}</Loaded>
      <Keeps kept={now.status.kept} />
      {now.status.cluster ? <RollOut newest={history.data?.items[0]?.rev} /> : null}
      {now.status.cluster ? (
        <Loaded read={history}>{({items}) => (items.length ? <Revisions revisions={items} /> : null)}</Loaded>
      ) : null}
      {entries.data?.items.length === 0 && !before && !entries.error ? (
        <Folded title="Audit log" note="There are no entries yet.">
          <p class="note more">Every override, operation and configuration change adds an entry.</p>
        </Folded>
      ) : (
        <Section title="Audit log" note="The newest entry is at the top.">
          <Loaded read={entries}>
            {({items, next}) => (
              <>
                {items.length ? <Entries entries={items} /> : <p class="note more">There are no older entries.</p>}
                <Pager of="entries" first={!before} next={next} at={page} />
              </>
            )}
          </Loaded>
          <Cli text="gtmctl audit export > audit.jsonl" />
        </Section>
      )}
    </>
  );
}
