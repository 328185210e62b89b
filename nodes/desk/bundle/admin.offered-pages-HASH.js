import{e as n}from"./api.cluster-version-HASH.js";function s(t,e){return t==="trunks"||t==="tenants"?!e.tenant:t==="sites"||t==="destinations"?n(e):!0}export{s as a};
