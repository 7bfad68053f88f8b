// Sends the requests of the page. The token arrives in the fragment of the address. It is kept in the storage of
// this tab, which other ports of the host cannot read, and it is removed from the address bar.
function takeToken() {
  if (location.hash.length <= 1) return;
  sessionStorage.setItem("token", encodeURIComponent(location.hash.slice(1)));
  history.replaceState(null, "", "/");
}
takeToken();
addEventListener("hashchange", takeToken);

// Returns the JSON of a response. Throws an Error whose message is meant for the user.
export async function get(path, timeoutMs) {
  const headers = { Authorization: `Bearer ${sessionStorage.getItem("token")}` };
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await fetch(path, { headers, signal, credentials: "omit" }).catch(() => {
    throw new Error("The page's server does not respond. If it has stopped, run `dohle ui` and open the new address.");
  });
  if (response.status === 403) throw new Error("Open the whole address that `dohle ui` has printed, with its token.");
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}
