var t=0,r=0;function n(e){t=e-Date.now(),r=0}function o(e){r=e}function i(){return r||Date.now()+t}export{n as a,o as b,i as c};
