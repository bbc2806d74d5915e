// SPDX-License-Identifier: Apache-2.0
//
// How somebody who is not signed in gets in: by single sign-on if the node offers it, and otherwise by a link.
import type {JSX} from 'preact';
import {useEffect, useState} from 'preact/hooks';
import {ask, logIn, refusalOf} from '../live/live.ts';
import {capital, sentence} from '../say/words.ts';
import type {LoginProvider, One} from '../shapes.ts';
import {Cli, Prose} from './text.tsx';

const NONE: LoginProvider = {issuer: null, failure: null};

function ByLogin({issuer, failure}: {issuer: string; failure: string | null}): JSX.Element {
  const [refused, setRefused] = useState('');
  const trouble = refused || failure;
  return (
    <>
      <p>
        <button class="button" type="button" onClick={() => void logIn().catch((e: unknown) => setRefused(refusalOf(e).message))}>
          Sign in with {issuer.split('/')[2]}
        </button>
      </p>
      {trouble ? (
        <>
          <p role="alert">
            Single sign-on is failing on this node. <Prose text={sentence(trouble)} />
          </p>
          <p>Try another node, or use a certificate, which works without the provider.</p>
          <Cli text="gtmctl ui" />
        </>
      ) : null}
    </>
  );
}

export function WayIn({detail}: {detail: string}): JSX.Element {
  const byGtmctl = location.protocol === 'http:';
  const [provider, setProvider] = useState(byGtmctl ? NONE : null);
  useEffect(() => {
    if (byGtmctl) return;
    ask<One<LoginProvider>>('/login').then(
      ({item}) => setProvider(item),
      () => setProvider(NONE),
    );
  }, []);
  return (
    <>
      <p>
        <Prose text={capital(detail)} />
      </p>
      {provider?.issuer ? (
        <ByLogin issuer={provider.issuer} failure={provider.failure} />
      ) : provider ? (
        <>
          <p>You need a new link.{byGtmctl ? ' Press Enter in the terminal where this command runs, or start it again.' : ''}</p>
          <Cli text={byGtmctl ? 'gtmctl ui' : 'gtmctl ui --link'} />
        </>
      ) : null}
    </>
  );
}
