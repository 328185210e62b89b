import{l as r}from"./ui.hooks-HASH.js";function e(n){return/^\+?\d{7,15}$/.test(n)}function s(n,t){return n.has_sms_provider&&r(n,"Sms/SendSms")&&e(t)}export{e as a,s as b};
