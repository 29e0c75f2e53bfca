// Single sign-on: the authorization code flow with PKCE (RFC 7636). The token stays in memory, and the node keeps no
// session.
import { byId, el } from "./dom.js";

const kStorageKey = "cairn-login";
const kRenewAt = 0.8; // of a token's lifetime

/**
 * @type {{client_id?: string, scope?: string, audience?: string, authorization_endpoint?: string, token_endpoint?:
 *   string, passwords?: boolean, identified?: boolean}}
 */
let provider = {};
/** @type {string | undefined} */
let token;
let tokenWorked = false;

/** As fetch, with the viewer's token. @param {string} url @param {RequestInit} options */
export async function fetchAsUser(url, options) {
  if (token === undefined) return fetch(url, options);
  // Without credentials, the browser does not ask for a password after a 401.
  const response = await fetch(url, {
    ...options,
    credentials: "omit",
    headers: { ...options.headers, Authorization: `Bearer ${token}` },
  });
  if (response.status === 401 && tokenWorked) await goToProvider();
  tokenWorked ||= response.ok;
  return response;
}

/** @param {Uint8Array} bytes */
const base64Url = (bytes) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
const randomText = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));
const redirectUri = () => `${location.origin}/`;

// Never resolves: the browser leaves the page.
async function goToProvider() {
  tokenWorked = false;
  const [state, verifier] = [randomText(), randomText()];
  sessionStorage.setItem(kStorageKey, JSON.stringify({ state, verifier, place: location.search + location.hash }));
  const challenge = base64Url(
    new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier))),
  );
  const url = new URL(provider.authorization_endpoint);
  const parameters = {
    response_type: "code",
    client_id: provider.client_id,
    scope: provider.scope,
    redirect_uri: redirectUri(),
    state,
    code_challenge: challenge,
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  // Without it, Auth0 issues an opaque token. Providers ignore parameters that they do not know (RFC 6749, section
  // 3.1).
  if (provider.audience) url.searchParams.set("audience", provider.audience);
  location.assign(url);
  await new Promise(() => {});
}

/** @param {Record<string, string>} grant */
async function obtainToken(grant) {
  const response = await fetch(provider.token_endpoint, {
    method: "POST",
    body: new URLSearchParams({ client_id: provider.client_id, ...grant }),
  });
  const answer = await response.json();
  if (!response.ok || !answer.access_token)
    throw new Error(answer.error_description ?? answer.error ?? `the provider returned ${response.status}`);
  token = answer.access_token;
  const refreshToken = answer.refresh_token ?? grant.refresh_token;
  if (refreshToken === undefined || !(answer.expires_in > 0)) return;
  // If the renewal fails, the next 401 leads to the provider.
  const renew = () => obtainToken({ grant_type: "refresh_token", refresh_token: refreshToken }).catch(() => {});
  setTimeout(renew, Math.min(answer.expires_in, 86_400) * 1000 * kRenewAt);
}

/** @param {URLSearchParams} query the provider's response */
async function finishLogin(query) {
  const begun = JSON.parse(sessionStorage.getItem(kStorageKey) ?? "{}");
  sessionStorage.removeItem(kStorageKey);
  history.replaceState(null, "", `/${begun.place ?? ""}`);
  if (query.get("state") !== begun.state) throw new Error("this page did not start that login");
  if (!query.has("code")) throw new Error(query.get("error_description") ?? query.get("error"));
  await obtainToken({
    grant_type: "authorization_code",
    code: query.get("code"),
    redirect_uri: redirectUri(),
    code_verifier: begun.verifier,
  });
  const response = await fetchAsUser("/permissions.json", { cache: "no-store" });
  if (!response.ok) throw new Error(await response.text());
}

/** Resolves when the viewer has chosen a password. @param {string} problem */
function offerLogin(problem) {
  token = undefined;
  return new Promise((resolve) => {
    const choices = el("div", { class: "controls" });
    const section = el(
      "section",
      { id: "login" },
      el("h2", {}, "Sign in"),
      el("p", { class: "alert bad", role: "alert", hidden: problem === "" }, problem),
      choices,
    );
    if (provider.authorization_endpoint)
      choices.append(el("button", { type: "button", onclick: goToProvider }, "Use single sign-on"));
    const usePassword = () => {
      section.remove();
      document.body.classList.remove("signing-in");
      resolve(undefined);
    };
    if (provider.passwords) choices.append(el("button", { type: "button", onclick: usePassword }, "Use a password"));
    document.body.classList.add("signing-in");
    byId("main").prepend(section);
  });
}

// Makes the browser forget its password; see AnswerLogout in console.cc.
export function logOut() {
  document.cookie = "cairn-logout=1; Path=/console/logout; SameSite=Strict; Max-Age=60";
  location.replace("/console/logout");
}

// Resolves when the page may send requests. Without a provider, the browser has authenticated already.
export async function logIn() {
  provider = await fetch("/console/login.json", { cache: "no-store" })
    .then((response) => response.json())
    .catch(() => ({}));
  if (provider.client_id === undefined) return;
  const query = new URLSearchParams(location.search);
  if (query.has("state")) {
    await finishLogin(query).catch((error) => offerLogin(`The login failed: ${error.message}`));
  } else if (provider.identified) {
    return;
  } else if (!provider.authorization_endpoint) {
    await offerLogin("The node has not reached the identity provider yet; see its log.");
  } else {
    await (provider.passwords ? offerLogin("") : goToProvider());
  }
}
