import { test } from "node:test";

/** Returns a function that registers a test, which gets a new fixture and disposes of it. */
export function testWithFixture<Place extends { dispose(): void }>(
  name: string,
  makePlace: () => Place,
): (title: string, body: (place: Place) => Promise<void>) => void {
  return (title, body) => {
    void test(`${name}: ${title}`, (t) => {
      const place = makePlace();
      t.after(() => place.dispose());
      return body(place);
    });
  };
}
