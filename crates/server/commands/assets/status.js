// The page of `status --web`, which has only the screen of the cluster.

import { ClusterView } from "./cluster.js";
import { html } from "./dom.js";

const statusSecret = new URLSearchParams(location.hash.split("?")[1]).get("secret");
document.body.prepend(html("main", {}, new ClusterView(statusSecret).element));
// The address of a command that was started again differs only in its secret.
addEventListener("hashchange", () => location.reload());
